/**
 * The backup library's interface for the CLI and the launcher. It loads SQLite, so the CLI imports it
 * dynamically, and the standalone CLI package replaces it with an error message.
 */
export { formatRecoveryWindows } from '../core/backup/select-recovery-point.js';
export { BackupCatalog, BackupSelectionError, formatTimestamp } from './read/backup-catalog.js';
export { copyRecoveryPoint } from './read/copy-recovery-point.js';
export { CorruptBackupError } from './read/backup-file-downloader.js';
export { readArchivedVersions } from './read/key-history.js';
export { BackupKeyBatchReader } from './read/backup-key-batch-reader.js';
export type { BackupKeyReadRequest } from './read/backup-key-batch-reader.js';
export { KeyReaderError, restoreKeys } from './restore-keys.js';
export type { RestoredRowBatch, KeyRestoreTotals } from './restore-keys.js';
export {
  InvalidTargetError,
  openSerializedTarget,
  openTarget,
  openTargetAtLocation,
} from './targets/open-target.js';
export { preflightRestore } from './verify/restore-preflight.js';
export { verifyTarget } from './verify/verify-target.js';
export type { VerifiedBackup } from './verify/verify-target.js';
