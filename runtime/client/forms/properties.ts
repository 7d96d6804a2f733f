// The form that edits the cluster's properties.

import { given } from "../../kernel/objects.ts";
import { clusterProperties } from "../../model/edits/cluster.ts";
import { PROPERTY_DESCRIPTIONS } from "../../model/validate/option-descriptions.ts";
import { CLUSTER_PROPERTIES } from "../../model/validate/options.ts";
import type { Base } from "../change/types.ts";
import type { Connection } from "../connection.ts";
import { queryCib } from "../session.ts";
import { choicesOf, type Field } from "./fields.ts";

/** The properties that have an effect; those that are set come first. */
export async function propertiesForm(connection: Connection): Promise<{ base: Base; fields: Field[] }> {
  const { cib, version } = await queryCib(connection);
  const values = clusterProperties(cib);
  const fields = Object.entries(PROPERTY_DESCRIPTIONS).flatMap(([name, { text, without }]): Field[] => {
    const details = given({
      choices: choicesOf(without, CLUSTER_PROPERTIES[name]),
      default: without,
      value: values[name],
    });
    return text === undefined ? [] : [{ name, description: text, type: "string", required: false, ...details }];
  });
  return {
    base: { adminEpoch: version.adminEpoch, epoch: version.epoch },
    fields: fields.toSorted((field, other) => Number("value" in other) - Number("value" in field)),
  };
}
