// Runs a node in which every observer throws while the file $PLANTED exists: at its start, and in the place that $PLACE
// names. It lists the observers in $PLANTED.names.

import { appendFileSync, existsSync } from "node:fs";
import { Observers } from "../../runtime/node/observers.ts";
import { runNode } from "../../runtime/run-node.ts";

const { PLANTED = "", PLACE } = process.env;
const { attach } = Observers.prototype;

function throwIfPlanted(): void {
  if (existsSync(PLANTED)) throw new TypeError("planted");
}

Observers.prototype.attach = function (name, start) {
  appendFileSync(`${PLANTED}.names`, `${name}\n`);

  return attach.bind(this)(name, (scope) => {
    throwIfPlanted();
    scope.listen({
      changed() {
        if (PLACE === "listener") return throwIfPlanted();
        return PLACE === "timer" ? scope.timers.after(0, throwIfPlanted) : Promise.resolve().then(throwIfPlanted);
      },
    });
    return start(scope);
  });
};

process.exit(await runNode(process.argv.at(-1) ?? ""));
