// The CIB configuration of the demo cluster.

import { escapeXml } from "../../formats/xml.ts";
import { type DemoCluster, POWER_MARKER } from "./cluster.ts";

function attribute(owner: string, name: string, value: string): string {
  return `<nvpair id="${owner}-${name}" name="${name}" value="${escapeXml(value)}"/>`;
}

function attributes(tag: string, owner: string, values: Readonly<Record<string, string>>): string {
  const pairs = Object.entries(values).map(([name, value]) => attribute(owner, name, value));
  return `<${tag} id="${owner}">${pairs.join("")}</${tag}>`;
}

function operation(resource: string, name: string, interval: string, timeout: string, role?: string): string {
  const suffix = role === undefined ? "" : `-${role}`;
  const roleText = role === undefined ? "" : ` role="${role}"`;
  return `<op id="${resource}-${name}-${interval}${suffix}" name="${name}" interval="${interval}" timeout="${timeout}"${roleText}/>`;
}

function dummy(id: string): string {
  return (
    `<primitive id="${id}" class="ocf" provider="systole" type="dummy">` +
    `<operations>${operation(id, "monitor", "10s", "20s")}</operations></primitive>`
  );
}

/** The configuration: fencing, a web server, a group that runs with the promoted database, and two clones. */
export function demoConfiguration({ directory, nodes, webAddress, webPort, webProgram }: DemoCluster): string {
  const url = `http://${webAddress}:${webPort}/`;
  const web = attributes("instance_attributes", "web-parameters", {
    program: process.execPath,
    arguments: `"${webProgram}" ${webAddress} ${webPort}`,
    readyUrl: url,
  });
  const power = attributes("instance_attributes", "power-parameters", {
    marker: POWER_MARKER,
    value: `${directory}/{node}`,
    pcmk_host_list: nodes.map((node) => node.name).join(" "),
  });

  return `<configuration>
  <crm_config>${attributes("cluster_property_set", "options", {
    "stonith-enabled": "true",
    "stonith-action": "off",
    "no-quorum-policy": "stop",
  })}</crm_config>
  <nodes>${nodes.map((node) => `<node id="${node.id}" uname="${node.name}"/>`).join("")}</nodes>
  <resources>
    <primitive id="power" class="stonith" type="systole:process-power">${power}
      <operations>${operation("power", "monitor", "60s", "20s")}</operations></primitive>
    <primitive id="web" class="ocf" provider="systole" type="process">${web}
      ${attributes("meta_attributes", "web-meta", { "resource-stickiness": "100", priority: "10" })}
      <operations>${operation("web", "start", "0s", "60s")}${operation("web", "stop", "0s", "60s")}${operation("web", "monitor", "2s", "20s")}</operations></primitive>
    <group id="shop">${dummy("catalogue")}${dummy("basket")}</group>
    <clone id="cache-everywhere">${dummy("cache")}</clone>
    <clone id="database-everywhere">${attributes("meta_attributes", "database-everywhere-meta", { promotable: "true" })}
      <primitive id="database" class="ocf" provider="systole" type="stateful">
        <operations>${operation("database", "monitor", "10s", "20s", "Unpromoted")}${operation("database", "monitor", "9s", "20s", "Promoted")}</operations></primitive></clone>
  </resources>
  <constraints>
    <rsc_location id="web-likes-the-second-node" rsc="web" node="${nodes[1]?.name ?? ""}" score="50"/>
    <rsc_colocation id="shop-with-database" rsc="shop" with-rsc="database-everywhere" with-rsc-role="Promoted" score="INFINITY"/>
    <rsc_order id="database-then-shop" first="database-everywhere" first-action="promote" then="shop" then-action="start"/>
  </constraints>
</configuration>
`;
}
