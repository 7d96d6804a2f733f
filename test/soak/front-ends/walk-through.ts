// The commands of ClusterLabs' guide "Clusters from Scratch", from its first resource up to DRBD, with the lab's names
// and addresses.

import type { Testbed } from "../../lab/testbed.ts";
import { NODES } from "../../lab/testbed.ts";
import {
  after,
  atOnce,
  type Chapter,
  type Check,
  change,
  has,
  holds,
  lacks,
  on,
  pair,
  prints,
  query,
  refused,
  settle,
  settled,
} from "./checks.ts";

const ADDRESS = "10.77.0.120";

const STOP_PACEMAKER = "pacemakerd --shutdown; while pidof pacemakerd; do sleep 0.5; done; corosync-cfgtool -H --force";

const MODULES = ["mpm_event", "authz_core", "authz_host", "status", "dir"];
const APACHE_CONFIGURATION = `${MODULES.map((name) => `LoadModule ${name}_module /usr/lib/apache2/modules/mod_${name}.so`).join("\n")}
ServerRoot /etc/httpd
ServerName localhost
PidFile /run/httpd.pid
ErrorLog /run/httpd.log
DocumentRoot /etc/httpd/html
Listen 80
User www-data
Group www-data
<Location /server-status>
SetHandler server-status
Require local
</Location>`;

async function installSite(lab: Testbed): Promise<void> {
  const script = `mkdir -p /etc/httpd/{conf,html}; echo "Site on $(hostname)" >/etc/httpd/html/index.html
echo '${APACHE_CONFIGURATION}' >/etc/httpd/conf/httpd.conf`;
  for (const node of NODES) await lab.sh(node, script);
}

/** Exactly these nodes have the address. */
const addressOn = (wanted: string, among: readonly string[] = NODES): Check[] =>
  among.map((node) => holds(node, `[ "$(ip -o address show to ${ADDRESS} | wc -l)" = ${node === wanted ? 1 : 0} ]`));

const servedBy = (node: string): Check =>
  holds("client", `curl --silent --max-time 5 http://${ADDRESS}/ | grep -x 'Site on ${node}'`);

/**
 * The guide has two nodes. Here n3 only votes, and the fence device on n1 makes the first resource start on n2, as it
 * does there.
 */
const twoNodes = (lab: Testbed) =>
  lab.sh(
    "n1",
    "crm_standby --node n3 --update on; crm_resource --move --resource fence --node n1 || true; crm_resource --wait",
  );

export const WALK_THROUGH: Chapter = {
  name: "walk-through",
  steps: [
    after(
      twoNodes,
      change(
        `pcs resource create ClusterIP ocf:heartbeat:IPaddr2 ip=${ADDRESS} cidr_netmask=24 op monitor interval=30s`,
        ...addressOn("n2"),
        holds("client", `ping -c 1 -W 2 ${ADDRESS}`),
      ),
    ),
    query("pcs status", /ClusterIP\s+\(ocf:heartbeat:IPaddr2\):\s+Started n2/),
    settled(
      change("pcs resource defaults update resource-stickiness=100", has(`//${pair("resource-stickiness", "100")}`)),
    ),
    query("pcs resource defaults", /resource-stickiness=100/),
    on("n2", { ...change("pcs cluster stop n2", ...addressOn("n1")), withoutSystemd: STOP_PACEMAKER }),
    on("n2", refused("pcs status", prints(/error running crm_mon, is pacemaker running\?/))),
    query("pcs status", /OFFLINE: \[ n2 \]/, /ClusterIP\s.*Started n1/),
    // No systemd runs in the lab.
    after((lab) => lab.rejoin("n2"), query("pcs status", /Online: \[ n1 n2 \]/, /ClusterIP\s.*Started n1/)),
    after(
      installSite,
      change(
        'pcs resource create WebSite ocf:heartbeat:apache configfile=/etc/httpd/conf/httpd.conf statusurl="http://localhost/server-status" op monitor interval=1min',
        holds("n2", "curl --silent --fail http://localhost/server-status"),
      ),
    ),
    change("pcs resource op defaults update timeout=240s", has(`//op_defaults//${pair("timeout", "240s")}`)),
    query("pcs resource op defaults", /timeout=240s/),
    settled(change("pcs constraint colocation add WebSite with ClusterIP INFINITY", servedBy("n1"))),
    change("pcs constraint order ClusterIP then WebSite", has("//rsc_order[@first='ClusterIP' and @then='WebSite']")),
    change("pcs constraint location WebSite prefers n2=50; crm_resource --wait", atOnce(servedBy("n1"))),
    query("pcs constraint", /Node: n2 \(score:50\)/, /start ClusterIP then start WebSite/, /WebSite with ClusterIP/),
    query("crm_simulate -sL", /ClusterIP allocation score on n1: 200/, /ClusterIP allocation score on n2: 50/),
    change(
      "pcs resource move WebSite n2",
      prints(/resource 'WebSite' is running on node 'n2'/),
      servedBy("n2"),
      ...addressOn("n2"),
      lacks("//rsc_location[@id='cli-prefer-WebSite']"),
    ),
    after(
      async (lab) => {
        await settle(lab);
        await lab.control("kill", "n2");
      },
      change("true # n2 has lost its power", servedBy("n1")),
    ),
    query("pcs status", /OFFLINE: \[ n2 \]/, /WebSite\s.*Started n1/),
  ],
};
