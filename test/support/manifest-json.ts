/** The JSON form of a backup manifest, for tests that write or modify manifest files. */
import { encodeManifest, type Manifest } from '../../core/backup/manifest.js';

/** Returns the JSON object of a manifest file without a checksum, as release 0.2.0 writes it. */
export function manifestJson(manifest: Manifest): Record<string, unknown> {
  const stored = JSON.parse(Buffer.from(encodeManifest(manifest)).toString()) as Record<string, unknown>;
  delete stored.checksum;
  return stored;
}
