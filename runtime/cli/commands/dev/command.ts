// Defines `systole dev`, which live-reloads a plugin in a cluster.

import { Option } from "commander";
import { localVerb, withChangeFlags } from "../../options.ts";

export const devCommand = localVerb("dev", "reload a plugin on each change, in a live or throwaway cluster", [
  "systole dev ./my-agent",
])
  .configure(withChangeFlags)
  .argument("<package>", "a file or a directory")
  .option("--yes", "approve all permissions that it asks for, now and later")
  .addOption(
    new Option("--throwaway", "use a throwaway cluster of one node, although this machine has a node").conflicts([
      "socket",
      "fullTrust",
    ]),
  )
  .option("--full-trust", "for a plugin in the node's trustedPlugins: have that node alone load each change")
  .option("--allow-older-nodes", "has no effect; accepted for existing scripts")
  .runs(() => import("./cluster-choice.ts"), "developInCluster");
