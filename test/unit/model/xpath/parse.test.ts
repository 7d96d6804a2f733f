// Fuzzes the XPath parser of ACLs, and compares its selections with a complete implementation.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { parseSelector } from "../../../../runtime/model/xpath/parse.ts";
import { selectBySteps } from "../../../../runtime/model/xpath/select.ts";
import { runs } from "../../../runs.ts";
import { sampleCib } from "../acl/sample.ts";
