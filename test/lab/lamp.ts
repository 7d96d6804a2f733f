// A minimal plugin to add to a cluster, and a resource that needs it.

export const LAMP_AGENT = `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "lamp",
  summary: "A lamp",
  parameters: Type.Object({}),
  monitor: async ({ state }) => ((await state.get("on")) === undefined ? "stopped" : "running"),
  start: ({ state }) => state.set("on", "yes"),
  stop: ({ state }) => state.remove("on"),
});`;

export const LAMP = `<primitive id="lamp" class="ocf" provider="systole" type="lamp"><operations>
  <op id="lamp-probe" name="monitor" interval="0" timeout="5s"/>
  <op id="lamp-start" name="start" interval="0" timeout="5s"/>
</operations></primitive>`;
