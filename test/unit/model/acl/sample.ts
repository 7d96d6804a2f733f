// A small cluster for the tests of ACLs.

import { parseXml } from "../../../../runtime/formats/xml.ts";
import type { Element } from "../../../../runtime/kernel/cib/element.ts";

const history = (id: string): string =>
  `<lrm_resource id="${id}"><lrm_rsc_op id="${id}_last_0" operation="start" interval="0" rc-code="0" op-digest="d"/></lrm_resource>`;

/** The tag `shop` has the group `site` with `web` and `ip`. `db` and `mail` are outside. */
export function sampleCib(acls = ""): Element {
  return parseXml(`<cib validate-with="none" admin_epoch="0" epoch="7" num_updates="0"><configuration>
    <crm_config><cluster_property_set id="options">
      <nvpair id="on" name="enable-acl" value="true"/><nvpair id="limit" name="batch-limit" value="3"/>
    </cluster_property_set></crm_config>
    <nodes><node id="1" uname="n1"><instance_attributes id="n1-i"><nvpair id="n1-standby" name="standby" value="off"/></instance_attributes></node></nodes>
    <resources>
      <primitive id="db" class="ocf" provider="p" type="Db" description="orders">
        <instance_attributes id="db-i"><nvpair id="db-password" name="password" value="kiwi"/></instance_attributes>
        <meta_attributes id="db-m"><nvpair id="db-role" name="target-role" value="Started"/></meta_attributes>
      </primitive>
      <group id="site">
        <primitive id="ip" class="ocf" provider="p" type="Ip"/>
        <primitive id="web" class="ocf" provider="p" type="Web">
          <instance_attributes id="web-i"><nvpair id="web-port" name="port" value="80"/></instance_attributes>
          <meta_attributes id="web-m"><nvpair id="web-role" name="target-role" value="Started"/></meta_attributes>
        </primitive>
      </group>
      <primitive id="mail" class="ocf" provider="p" type="Mail"/>
    </resources>
    <constraints><rsc_location id="db-n1" rsc="db" node="n1" score="5"/><rsc_location id="site-n1" rsc="site" node="n1" score="5"/></constraints>
    <tags><tag id="shop"><obj_ref id="site"/></tag></tags>
    <acls>${acls}</acls>
  </configuration><status><node_state id="1" uname="n1" in_ccm="true">
    <transient_attributes id="1"><instance_attributes id="status-1">
      <nvpair id="s1" name="fail-count-db#start_0" value="1"/><nvpair id="s2" name="fail-count-web#start_0" value="1"/>
    </instance_attributes></transient_attributes>
    <lrm id="1"><lrm_resources>${["db", "web", "ip"].map(history).join("")}</lrm_resources></lrm>
  </node_state></status></cib>`);
}

/** A role with these permissions, such as `read xpath="/cib"`. */
export function role(id: string, permissions: readonly string[]): string {
  const all = permissions.map((text, at) => `<acl_permission id="${id}-${at}" ${text.replace(/^\w+/, 'kind="$&"')}/>`);
  return `<acl_role id="${id}">${all.join("")}</acl_role>`;
}

export function cibForAnn(...permissions: readonly string[]): Element {
  return sampleCib(`${role("r", permissions)}<acl_target id="ann"><role id="r"/></acl_target>`);
}
