// The problems of the configuration that every status checks for.

import { quoting, type Section } from "./row.ts";

export const SETTINGS = {
  "setting-ineffective": {
    severity: "warning",
    meaning: "A monitor never runs, or a pattern or host map cannot be parsed.",
    describe: quoting("A setting cannot take effect"),
  },
  "setting-unused": {
    severity: "warning",
    meaning: "A setting on which an operator may rely has no effect.",
    describe: quoting("A setting is ignored"),
  },
  "setting-harmless": {
    severity: "advice",
    code: "setting-unused",
    list: "unused",
    meaning: "Another setting has no effect. Only `doctor` and `cib verify` say so.",
    describe: quoting("A setting is ignored"),
  },
  "order-cycle": {
    severity: "warning",
    meaning: "Order constraints form a cycle.",
    describe: quoting("Order constraints form a cycle"),
  },
  "unfenced-stateful": {
    severity: "warning",
    meaning: "The unfenced mode can destroy the data of a service.",
    describe: quoting("The unfenced mode can destroy data"),
  },
  "clone-meta-missing": {
    severity: "warning",
    meaning: "A clone lacks an option that its agent needs.",
    describe: quoting("A clone lacks an option that its agent needs"),
  },
  "not-promotable": {
    severity: "warning",
    meaning: "A promotable clone has an agent that cannot promote.",
    describe: quoting("A promotable clone has an agent that cannot promote"),
  },
  "address-shared": {
    severity: "warning",
    meaning: "Several resources have the same address.",
    describe: quoting("Several resources have the same address"),
  },
} satisfies Section;
