// Tests that injected bugs in the services are found: see find-bugs.ts.

import { describe } from "node:test";
import { testBugsOf } from "./find-bugs.ts";

describe("a bug in the services is found", () => testBugsOf("all"));
