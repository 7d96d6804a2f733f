// Programs that build on the tools: the Ansible role ha_cluster, ha_cluster_exporter, and Nagios checks.

import {
  after,
  type Chapter,
  change,
  crash,
  has,
  lacks,
  omits,
  prints,
  query,
  runs,
  runsOn,
  settle,
  stopped,
  together,
  undisturbed,
} from "./checks.ts";

const DUMMY = "ocf:heartbeat:Dummy";

/** The role empties a copy of the CIB, builds the wanted configuration in it, and pushes the difference. */
function role(...commands: readonly string[]): string {
  const emptied =
    "/cib/configuration/*[not(self::crm_config or self::nodes or self::resources or self::constraints)] | /cib/configuration/*[self::resources or self::constraints]/*";
  return [
    "cibadmin --query >original.xml; cp original.xml wanted.xml",
    `CIB_file=wanted.xml cibadmin --force --delete-all --xpath '${emptied}'`,
    "pcs -f wanted.xml -- stonith create fence fence_lab 'pcmk_host_list=n1 n2 n3' pcmk_reboot_action=off",
    ...commands.map((command) => `pcs -f wanted.xml -- ${command}`),
    "status=0; crm_diff --no-version --original original.xml --new wanted.xml >patch.xml || status=$?",
    'echo "crm_diff: $status"; if [ $status = 1 ]; then cibadmin --verbose --patch --xml-file patch.xml; fi',
  ].join("\n");
}

const PLAYBOOK = [
  `resource create r1 ${DUMMY} op monitor interval=10s`,
  `resource create r2 ${DUMMY}`,
  "resource group add r r1 r2",
  "constraint location add r-home r n2 200",
];

export const ANSIBLE: Chapter = {
  name: "ansible",
  steps: [
    query("crm_mon -X | xmllint --xpath '/crm_mon/nodes/node/@name' -", /"n1"\s+name="n2"\s+name="n3"/),
    change(
      role(...PLAYBOOK, `resource create r3 ${DUMMY}`),
      prints(/crm_diff: 1/),
      runsOn("r1", "n2"),
      together("r1", "r2"),
      runs("r3"),
    ),
    change(role(...PLAYBOOK, `resource create r3 ${DUMMY}`), prints(/crm_diff: 0/)),
    change(role(...PLAYBOOK), stopped("r3"), lacks("//primitive[@id='r3']"), has("//rsc_location"), undisturbed("r2")),
  ],
};

const SCRAPE = `ha_cluster_exporter --web.listen-address=127.0.0.1:9664 >exporter.log 2>&1 &
trap "kill $!" EXIT
curl --silent --retry 60 --retry-delay 1 --retry-connrefused http://127.0.0.1:9664/metrics | grep ^ha_cluster`;

const SCENE = `<resources>
<primitive id="x" class="ocf" provider="heartbeat" type="Dummy"><operations><op id="x-monitor" name="monitor" interval="2s"/></operations>
<meta_attributes id="x-meta"><nvpair id="x-threshold" name="migration-threshold" value="5"/></meta_attributes></primitive>
<primitive id="y" class="ocf" provider="heartbeat" type="Dummy"><meta_attributes id="y-meta"><nvpair id="y-role" name="target-role" value="Stopped"/></meta_attributes></primitive>
</resources>`;

const metric = (line: string): RegExp => new RegExp(`^ha_cluster_${line.replace(/[{}]/g, "\\$&")}$`, "m");

const METRICS = [
  'scrape_success{collector="pacemaker"} 1',
  'scrape_success{collector="corosync"} 1',
  "pacemaker_stonith_enabled 1",
  "pacemaker_config_last_change 1\\.\\d+e\\+09",
  'pacemaker_nodes{node="n1",status="online",type="member"} 1',
  'pacemaker_nodes{node="n1",status="standby",type="member"} 0',
  'pacemaker_nodes{node="n3",status="standby",type="member"} 1',
  'pacemaker_nodes{node="n\\d",status="dc",type="member"} 1',
  'pacemaker_node_attributes{name="load",node="n2",value="4"} 1',
  'pacemaker_resources{.*managed="true",node="n2",resource="x",role="started",status="active"} 1',
  'pacemaker_resources{.*node="",resource="y",role="stopped",status="active"} 0',
  'pacemaker_fail_count{node="n2",resource="x"} 1',
  'pacemaker_migration_threshold{node="n2",resource="x"} 5',
  'pacemaker_location_constraints{constraint="x-home",node="n2",resource="x",role=""} 300',
  "corosync_quorate 1",
  "corosync_ring_errors 0",
  'corosync_quorum_votes{type="total_votes"} 3',
  'corosync_quorum_votes{type="quorum"} 2',
  'corosync_member_votes{local="true",node="n1",node_id="1"} 1',
  'corosync_member_votes{local="false",node="n3",node_id="3"} 1',
];

export const MONITORING: Chapter = {
  name: "monitoring",
  steps: [
    change(
      `cibadmin --modify --allow-create --scope resources --xml-text '${SCENE}'
cibadmin --create --scope constraints --xml-text '<rsc_location id="x-home" rsc="x" node="n2" score="300"/>'
crm_standby --node n3 --update on; attrd_updater --node n2 --name load --update 4`,
      runsOn("x", "n2"),
    ),
    after(crash("x"), query(SCRAPE, ...METRICS.map(metric))),
    query(
      "crm_mon -1 -r -f",
      /Current DC:.*partition with quorum/,
      /Node n3: standby/,
      /\* y\s.*Stopped/,
      /fail-count=1/,
      /Failed Resource Actions/,
    ),
    after(
      async (lab) => {
        await lab.sh("n1", "stonith_admin --fence n3; until crm_mon -1 | grep 'n3.*OFFLINE'; do sleep 3; done");
        await lab.sh("n1", "until corosync-quorumtool -s | grep 'Total votes: *2'; do sleep 3; done");
        await settle(lab);
      },
      change(
        SCRAPE,
        prints(
          metric('pacemaker_nodes{node="n3",status="online",type="member"} 0'),
          metric('corosync_quorum_votes{type="total_votes"} 2'),
        ),
        omits(metric("scrape_success.* 0")),
      ),
    ),
  ],
};
