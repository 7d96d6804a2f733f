import type { Context } from "systole/sdk";

export const permissions = { network: ["read {device}", "address {address} on {device}"] } as const;

type Parameters = { address: string; device: string };

export async function takeAddress({ log, params, network }: Context<Parameters, typeof permissions>): Promise<void> {
  const { address, device } = params;
  if ((await network.read(device))?.hasCarrier !== true) log.warn(`${device} has no carrier.`);

  const problem = await network.add(device, [{ address, prefix: 32 }], { announce: true });
  if (problem !== undefined) log.warn(problem);
}
