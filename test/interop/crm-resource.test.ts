// Compares crm_resource with Pacemaker's on files: exit code, output, and the resulting configuration.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { test } from "node:test";
import { cibFile } from "../unit/pacemaker-tools/resource-fixture.ts";
import { outcomeOf, PACEMAKER_TOOL } from "./crm-resource-outcome.ts";

const skip = existsSync(PACEMAKER_TOOL) ? false : "needs crm_resource of pacemaker-cli-utils";

const QUERIES = [
  ...["-L", "-l", "-Y", "-O", "-o -r web -N n1", "-Y -N n1", "-Y -r off -N n2", "-r web -q", "-r dbs -w", "-r db -q"],
  ...["-r db -W", "-r group -W", "-r off -W", "-r none -W", "-r second -A", "-r web -a", "-r web -g fake"],
].flatMap((line) => [line, `${line} --output-as=xml`]);

const CHANGES = [
  ...[
    "-r web -p fake -v 1",
    "-r db -p port -v 1",
    "-r dbs -d port",
    "-r web -z -p cpu -v 1",
    "-r off -p target-role -v 1",
  ],
  ...["group", "second", "db", "dbs"].map((id) => `-r ${id} -m -p target-role -v Stopped`),
  ...[
    "-r group -m -d target-role",
    "-r group -m -p target-role -v Stopped -f",
    "-r web -m -p priority -v 1 --recursive",
  ],
  ...["-r web -M", "-r web -M -N n1", "-r web -M -N n2 -f", "-r web -M -N n2 -u P1D", "-r web -B -u P1M", "-r off -B"],
  ...["-r dbs -M --master", "-r dbs -M --master -N n2", "-r dbs -B", "-r db:0 -B -N n1", "-r web -U"],
  ...["-r off -D -t primitive", "-r web -D -t primitive"],
];

test("queries and changes have the outcome of Pacemaker's", { skip }, async (t) => {
  const { path } = cibFile(t);
  for (const line of [...QUERIES, ...CHANGES]) {
    const args = line.split(" ");
    assert.deepEqual(await outcomeOf("systole", path, args), await outcomeOf("pacemaker", path, args), line);
  }
});
