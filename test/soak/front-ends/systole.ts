// What only a Systole cluster offers through the front ends: its own agents, undo, read-only users, and its list of
// members.

import {
  after,
  type Chapter,
  change,
  has,
  lacks,
  omits,
  prints,
  query,
  refused,
  runs,
  settled,
  stopped,
  undisturbed,
} from "./checks.ts";

const DUMMY = "ocf:heartbeat:Dummy";
/** crmsh does not start unless it can write its log, which belongs to haclient. */
const READER = "setpriv --reuid nobody --regid nogroup --groups systole,haclient env HOME=/run/reader";
const SECRET = "correct-horse";

const started = (id: string) => has(`//lrm_resource[@id='${id}']/lrm_rsc_op[@operation='start' and @rc-code='0']`);

export const SYSTOLE: Chapter = {
  name: "systole",
  systoleOnly: true,
  steps: [
    query("pcs resource describe ocf:systole:nginx", /^\s+url/m),
    change("pcs resource create own ocf:systole:dummy", started("own")),
    change("crm configure primitive own2 ocf:systole:dummy", omits(/ERROR/), started("own2")),
    query("crm_resource --list-ocf-alternatives dummy", /^systole\n$/),
    query("crm_resource --list-ocf-alternatives Dummy", /^heartbeat\npacemaker\n$/),
    query(
      "mkdir -p ocf/resource.d/site; install /bin/true ocf/resource.d/site/Own; OCF_ROOT=$PWD/ocf crm_resource --list-ocf-alternatives Own",
      /^site\n$/,
    ),
    change("pcs stonith create trial systole/dummy directory=/run/lock pcmk_host_list=none", started("trial")),
    query("pcs stonith status", /\* trial\s+\(stonith:systole\/dummy\):\s+Started/),
    change("crm configure verify; crm configure show trial", prints(/stonith:systole\/dummy/), omits(/ERROR/)),
    change(`pcs resource create u ${DUMMY}`, runs("u")),
    change("SUDO_USER=operator pcs resource disable u", stopped("u")),
    query("systole cib history", /operator@n1/),
    change(
      "systole cib undo --yes $(systole cib history --json | grep -o '\"number\": *[0-9]*' | grep -o '[0-9]*' | sort -n | tail -1)",
      runs("u"),
    ),
    change(
      `pcs stonith create bmc fence_ipmilan ip=127.0.0.1 username=u password=${SECRET} pcmk_host_list=none --disabled`,
      has(`//nvpair[@value='${SECRET}']`),
    ),
    after((lab) => lab.sh("n1", "install -d -o nobody /run/reader"), query(`${READER} crm_mon -1`, /\* u\s.*Started/)),
    query(
      `${READER} pcs status resources; ${READER} pcs status`,
      /\* u\s.*Started[\s\S]*Cluster name[\s\S]*\* u\s.*Started/,
    ),
    change(`${READER} pcs stonith config`, prints(/username=u/), omits(new RegExp(SECRET))),
    change(`${READER} crm configure show xml`, prints(/id="bmc"/), omits(new RegExp(SECRET))),
    settled(refused(`${READER} pcs resource disable u`, undisturbed("u"))),
    refused(`${READER} pcs resource restart u`, undisturbed("u")),
    refused(
      `${READER} crm_attribute --name maintenance-mode --update true`,
      lacks("//nvpair[@name='maintenance-mode']"),
    ),
    refused(`${READER} stonith_admin --fence n3`, has("//node_state[@uname='n3' and @crmd='online']")),
    refused("pcs cluster setup other n1 n2", prints(/systole cluster init/)),
    refused("pcs cluster node add-remote r1 10.77.0.21", prints(/systole remote add/)),
    refused("pcs cluster node add-guest g1 u", prints(/systole remote invite/)),
    ...["remove-remote", "delete-remote", "remove-guest", "delete-guest"].map((verb) =>
      refused(`pcs cluster node ${verb} r1`, prints(/systole remote remove/)),
    ),
    after(
      (lab) => lab.sh("n2", "systole member add n4 --address 10.77.0.4"),
      change("pcs constraint location u avoids n4", has("//rsc_location[@node='n4']")),
    ),
    after(
      (lab) => lab.sh("n2", "pcs constraint delete location-u-n4--INFINITY; systole member remove n4"),
      refused("pcs constraint location u avoids n4", lacks("//rsc_location")),
    ),
  ],
};
