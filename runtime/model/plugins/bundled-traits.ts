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
  "ocf:systole:mariadb": {
    supplies: "service",
    siteDefaultsParameter: "siteDefaults",
    defaults: { siteDefaults: "false" },
  },
  "ocf:systole:nginx": { stateless: true, supplies: "service" },
  "ocf:systole:ping": {
    stateless: true,
    passive: true,
    supplies: "service",
    pingParameter: "attribute",
    defaults: { attribute: "pingd" },
  },
  "ocf:systole:postgresql": {
    supplies: "service",
    siteDefaultsParameter: "siteDefaults",
    defaults: { siteDefaults: "false" },
  },
  "ocf:systole:redis": {
    supplies: "service",
    siteDefaultsParameter: "siteDefaults",
    defaults: { siteDefaults: "false" },
  },
  "ocf:systole:script-check": { stateless: true, passive: true, supplies: "service" },
  "ocf:systole:script-notify": { stateless: true, supplies: "service" },
  "ocf:systole:stateful": { passive: true, supplies: "service" },
  "ocf:systole:systemd-unit": { unitParameter: "unit" },
  "stonith:systole:dummy": { switchTime: "4s", failsWith: "nothing" },
  "stonith:systole:ec2": { switchTime: "60s", failsWith: "zone" },
  "stonith:systole:http": { switchTime: "4s", failsWith: "nothing" },
  "stonith:systole:ipmi": { switchTime: "4s", failsWith: "power" },
  "stonith:systole:libvirt": { switchTime: "4s", failsWith: "host" },
  "stonith:systole:pdu": { switchTime: "4s", failsWith: "nothing" },
  "stonith:systole:process-power": { switchTime: "4s", failsWith: "nothing" },
  "stonith:systole:proxmox": { switchTime: "30s", failsWith: "host" },
  "stonith:systole:redfish": { switchTime: "4s", failsWith: "power" },
  "stonith:systole:shelly": { switchTime: "4s", failsWith: "nothing" },
  "stonith:systole:tasmota": { switchTime: "4s", failsWith: "nothing" },
  "stonith:systole:vcenter": { switchTime: "10s", failsWith: "host" },
};
