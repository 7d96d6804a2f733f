// Cluster properties of a whole CIB.

import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import { type Properties, readProperties as readOf } from "../../../model/cib/properties.ts";
import type { RuleInput } from "../../../model/rule.ts";

export function readProperties(cib: Element, input: RuleInput): Properties {
  return readOf(childNamed(cib, "configuration"), input);
}
