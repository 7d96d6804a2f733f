// Tests that injected bugs in kernel and store are found: see find-bugs.ts.

import { describe } from "node:test";
import { testBugsOf } from "./find-bugs.ts";

describe("a bug in kernel or store is found", () => testBugsOf("kernel"));
