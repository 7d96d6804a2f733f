// The options that earlier releases offered to agents are still accepted.

import assert from "node:assert/strict";
import { test } from "node:test";
import { callTool } from "./call-tool.ts";

/** "=" marks an option with a value. */
const SCORES =
  "update= v= attr-value= node= N= U= uname= lifetime= l= type= t= scope= default= d= resource= r= resource-id= id= i= attr-id= query G get-value delete D delete-attr quiet q Q promotion p verbose V force f";
const RELEASED = {
  crm_master: SCORES,
  crm_attribute: `${SCORES} name= n= attr-name= set= s= set-name= utilization z`,
  attrd_updater:
    "name= n= update= v= U= both= B= update-both= node= N= delay= d= set= S= s= lifetime= l= delete D query Q all A private p quiet q refresh R verbose V update-delay Y",
  crm_node: "name-for-id= N= name n cluster-id i list l partition p quorum q verbose V quiet Q",
  crm_resource:
    "resource= r= get-parameter= g= set-parameter= p= delete-parameter= d= parameter-value= v= node= N= host-uname= lifetime= u= utilization z meta m ban B move M clear U un-move locate W quiet Q verbose V force f",
  crm_mon:
    "interval= i= output-to= exclude= include= one-shot 1 as-xml X inactive r group-by-node n show-node-attributes A failcounts f quiet Q show-detail R verbose V",
  cibadmin: "xpath= A= scope= o= query Q local l no-children n verbose V",
};

for (const [tool, options] of Object.entries(RELEASED)) {
  test(`${tool} accepts its released options`, async () => {
    for (const option of options.split(" ")) {
      const name = option.replace("=", "");
      const args = [`${name.length === 1 ? "-" : "--"}${name}`, ...(option === name ? [] : ["1"])];
      const { code, err } = await callTool(tool, [...args, "--help"]);
      assert.equal(code, 0, err);
    }
    assert.equal((await callTool(tool, ["--unknown", "--help"])).code, 64);
  });
}
