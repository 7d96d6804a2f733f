// Updates the start records when a value moves into a secret of the cluster, or out of one. Otherwise a service would
// be monitored and stopped with a password that no rotation reaches, or with a secret that was deleted.

import { referencedSecret } from "../../model/records/cluster-secrets.ts";
import type { StartRecords } from "../../services/start-records/records.ts";
import { type ReadSecret, resolveSecrets } from "../catalogue/secret-references.ts";

/** The value of a resource's parameter in the configuration. */
export type ConfiguredValue = (resource: string, parameter: string) => string | undefined;

export async function followMovedSecrets(
  records: StartRecords,
  configuredValue: ConfiguredValue,
  readSecret: ReadSecret | undefined,
): Promise<void> {
  const follow = async (id: string, name: string, started: string): Promise<void> => {
    const configured = configuredValue(id, name) ?? started;
    if (configured === started || (referencedSecret(started) ?? referencedSecret(configured)) === undefined) return;

    const resolve = async (value: string) =>
      (await resolveSecrets({ [name]: value }, undefined, id, readSecret)).given[name];
    const [was, is] = await Promise.all([resolve(started), resolve(configured)]);

    // The service may have been stopped or started meanwhile.
    const record = records.of(id);
    if (was === undefined || was !== is || record?.parameters[name] !== started) return;
    records.update(id, { ...record, parameters: { ...record.parameters, [name]: configured } });
  };

  await Promise.all(
    records
      .resources()
      .flatMap(({ id }) =>
        Object.entries(records.of(id)?.parameters ?? {}).map(([name, value]) => follow(id, name, value)),
      ),
  );
}
