// The commands for which Pacemaker needs ssh, pcsd, Corosync or files of its own: secrets, checkpoints, the status of
// SBD, and rehearsals in a shadow CIB.

import {
  type Chapter,
  change,
  failCount,
  has,
  lacks,
  omits,
  on,
  pair,
  prints,
  query,
  refused,
  runs,
  settled,
  undisturbed,
} from "./checks.ts";

const READER = "setpriv --reuid nobody --regid nogroup --groups systole,haclient env HOME=/run";
const LAST = "$(pcs config checkpoint | tail -1 | grep -o '[0-9]*' | head -1)";
const PASSWORD = "correct-horse";

export const ADMINISTRATION: Chapter = {
  name: "administration",
  systoleOnly: true,
  steps: [
    change(
      `pcs resource create s ocf:pacemaker:Dummy passwd=${PASSWORD} fake=one state=/run/resource-agents/Dummy-s.state; echo ${LAST} >first`,
      runs("s"),
    ),
    query("pcs config checkpoint", /^checkpoint \d+: date \d{4}-\d\d-\d\d \d\d:\d\d:\d\d$/m),
    change(`${READER} pcs config checkpoint view $(cat first)`, prints(/fake=one/), omits(new RegExp(PASSWORD))),
    change(
      "crm_resource -r s -p fake -v two; cibsecret -C set other word x; pcs config checkpoint diff $(cat first) live",
      prints(/^- +fake=one$/m, /^\+ +fake=two$/m),
    ),
    change(
      "pcs config checkpoint restore $(cat first); cibsecret -C get other word",
      prints(/^x$/m),
      has(`//${pair("fake", "one")}`),
    ),
    refused("pcs config checkpoint view 99999", prints(/no change 99999/)),

    settled(change("crm resource secret s stash passwd", lacks(`//nvpair[@value='${PASSWORD}']`), undisturbed("s"))),
    on(
      "n2",
      query("crm resource secret s check passwd; crm resource secret s show passwd", new RegExp(`^${PASSWORD}$`, "m")),
    ),
    refused(`${READER} cibsecret get s passwd`, omits(new RegExp(PASSWORD))),

    query("pcs stonith sbd status --full", /^SBD STATUS\n.*\n(n\d: YES \| {2}NO \| {2}NO\n){3}$/),
    query("corosync-cmapctl nodelist.node.1.", /^nodelist.node.1.ring0_addr \(str\) = 10\.77\.0\.2$/m),

    change(
      "crm cib new trial; crm -c trial cibstatus op monitor:10000 s not_running done $(crm_resource -Q -W -r s); crm -c trial cibstatus simulate nograph",
      prints(/Recover +s\b/),
      lacks(failCount("s")),
    ),
    change(
      "CIB_shadow=trial crm_simulate --live-check --in-place --node-fail n3 >/dev/null; crm -c trial cibstatus run nograph",
      prints(/OFFLINE: \[ n3 \]/),
      has("//node_state[@uname='n3' and @crmd='online']"),
    ),
    change(
      "printf 'configure\\nprimitive t ocf:heartbeat:Dummy\\nptest nograph\\nrefresh\\n' | crm --force -c trial",
      prints(/Start +t\b/),
      lacks("//primitive[@id='t']"),
    ),
  ],
};
