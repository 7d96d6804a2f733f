// Entry point for signing and verifying plugin bundles.

export { fingerprintOf, readTrustedKey, type SignatureRules, signDigest } from "./trust/signature.ts";
