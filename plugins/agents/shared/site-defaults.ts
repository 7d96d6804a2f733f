// The parameter that lets a service's own configuration decide what other parameters leave open. Commands set it for a
// new resource. A resource without it keeps the agent's fixed defaults, so an upgrade moves no data directory or port.

import { Type } from "systole/sdk";

/** Name it in `traits.siteDefaultsParameter`. `subjects`: the parameters that it affects. */
export function SiteDefaults(subjects: string) {
  return Type.Boolean({
    description: `Whether the service's own configuration supplies the default of ${subjects}. Commands that create a resource turn it on`,
    default: false,
  });
}
