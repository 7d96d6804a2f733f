// The traits that the bundled plugins declare. Generated; after a change of a plugin, run: npm run golden -- --rewrite

import type { KnownTraits } from "./schema.ts";

export const BUNDLED_TRAITS: Readonly<Record<string, KnownTraits>> = {
  "ocf:systole:container": { containerParameter: "name" },
  "ocf:systole:dummy": { stateless: true, passive: true, supplies: "service" },
  "ocf:systole:filesystem": { supplies: "mount", diskParameter: "device", mountParameter: "directory" },
  "ocf:systole:haproxy": { stateless: true, supplies: "service" },
  "ocf:systole:http-check": { stateless: true, passive: true, supplies: "service" },
  "ocf:systole:ip-address": {
    stateless: true,
    supplies: "address",
    addressParameter: "address",
    interfaceParameter: "device",
  },
  "ocf:systole:mariadb": { supplies: "service" },
  "ocf:systole:nginx": { stateless: true, supplies: "service" },
  "ocf:systole:ping": {
    stateless: true,
    passive: true,
    supplies: "service",
    pingParameter: "attribute",
    defaults: { attribute: "pingd" },
  },
  "ocf:systole:postgresql": { supplies: "service" },
  "ocf:systole:redis": { supplies: "service" },
  "ocf:systole:script-check": { stateless: true, passive: true, supplies: "service" },
  "ocf:systole:stateful": { passive: true, supplies: "service" },
  "ocf:systole:systemd-unit": { unitParameter: "unit" },
  "stonith:systole:ipmi": { sharesPower: true },
  "stonith:systole:redfish": { sharesPower: true },
};
