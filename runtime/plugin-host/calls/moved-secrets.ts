// Updates the start records when a value moves into a secret of the cluster, or out of one. Otherwise a service would
// be monitored and stopped with a password that no rotation reaches, or with a secret that was deleted.
//
// A start record has the parameters with which a service was started, and "pins" the revision of each secret that it
// was started with (secret-values.ts).

import { referencedSecret } from "../../model/records/cluster-secrets.ts";
import { type StartRecords, secretKey } from "../../services/start-records/records.ts";
import type { ConfiguredValue } from "../types.ts";
import type { SecretValues, Values } from "./secret-values.ts";

/** Gives a start record the configured form of each parameter whose form has changed, but whose value is the same. */
export async function followMovedSecrets(
  records: StartRecords,
  configuredValue: ConfiguredValue,
  secrets: SecretValues,
): Promise<void> {
  const move = async (id: string, name: string, started: string, configured: string, values: Values) => {
    const read = async (text: string) => {
      const [reading] = await secrets.read(id, { parameters: { [name]: text } }, values);
      return { revision: reading?.current, value: reading === undefined ? text : values.get(reading.current ?? "") };
    };
    const [was, is] = await Promise.all([read(started), read(configured)]);

    // The service may have been stopped or started meanwhile.
    const record = records.of(id);
    if (was.value === undefined || was.value !== is.value || record?.parameters[name] !== started) return;

    // Moves the pin from the old reference to the new one. If the service started with the old secret's current
    // revision, pin the new secret's current revision. Otherwise keep the pin: the service still has the older value.
    const { [secretKey(name, started)]: pin = was.revision, ...pins } = record.secrets ?? {};
    if (is.revision !== undefined)
      pins[secretKey(name, configured)] = pin === undefined || pin === was.revision ? is.revision : pin;
    records.update(id, { ...record, parameters: { ...record.parameters, [name]: configured }, secrets: pins });
  };

  const moves = records.all().flatMap(([id, { parameters }]) =>
    Object.entries(parameters).map(async ([name, started]) => {
      const configured = configuredValue(id, name) ?? started;
      if (configured === started || (referencedSecret(started) ?? referencedSecret(configured)) === undefined) return;
      await secrets.during(id, (values) => move(id, name, started, configured, values));
    }),
  );
  await Promise.all(moves);
}
