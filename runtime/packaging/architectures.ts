// The architectures for which there are packages, with the name that each tool has for them.

export interface Architecture {
  /** As in `process.arch`, and in the `cpu` of an npm package. */
  readonly node: "x64" | "arm64";
  readonly debian: string;
  /** Also the name in RPM and QEMU. */
  readonly gnu: string;
}

export const ARCHITECTURES: readonly Architecture[] = [
  { node: "x64", debian: "amd64", gnu: "x86_64" },
  { node: "arm64", debian: "arm64", gnu: "aarch64" },
];

export function architectureNamed(name: string): Architecture | undefined {
  return ARCHITECTURES.find(({ node, debian, gnu }) => [node, debian, gnu].includes(name));
}

/** The command prefix that runs a program of this architecture with Debian's qemu-user-static and cross libraries. */
export function emulatorOf({ gnu }: Architecture): readonly [program: string, option: string, libraries: string] {
  return [`/usr/bin/qemu-${gnu}-static`, "-L", `/usr/${gnu}-linux-gnu`];
}
