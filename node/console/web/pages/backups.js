// Backups, also those of deleted tables.

import { call, request } from "../data/api.js";
import { moment, size } from "../data/format.js";
import { go, reload } from "../routes.js";
import { ask, button, field, nameInput } from "../widgets/controls.js";
import { div } from "../widgets/dom.js";
import { badge, empty, grid, heading, hint, live } from "../widgets/layout.js";

/**
 * @typedef {{BackupArn: string, BackupName: string, TableName: string, BackupStatus: string, BackupSizeBytes?: number,
 *   BackupCreationDateTime: number, BackupExpiryDateTime?: number}} Backup
 */

/**
 * The newest first.
 * @param {string} [TableName]
 */
export async function backups(TableName) {
  /** @type {Backup[]} */
  const all = [];
  for (let after; ;) {
    /** @type {{BackupSummaries: Backup[], LastEvaluatedBackupArn?: string}} */
    const page = await call("ListBackups", { TableName, BackupType: "ALL", ExclusiveStartBackupArn: after });
    all.push(...page.BackupSummaries);
    after = page.LastEvaluatedBackupArn;
    if (!after) return all.sort((one, other) => other.BackupCreationDateTime - one.BackupCreationDateTime);
  }
}

/** @param {Backup} backup */
function actions({ BackupArn, BackupName, BackupStatus, TableName }) {
  const restore = () => {
    const name = nameInput(`${TableName}-restored`);
    const run = () =>
      request("RestoreTableFromBackup", { BackupArn, TargetTableName: name.value }).then(() => go(["tables", name.value]));
    ask(
      `Restore ${BackupName}`,
      "Restore",
      run,
      hint("The new table has the items and indexes, and no stream, time to live or tags."),
      field("New table", name),
    );
  };
  const remove = () =>
    ask(
      `Delete ${BackupName}?`,
      "Delete",
      () => request("DeleteBackup", { BackupArn }).then(reload),
      hint("It cannot be restored after that."),
    );
  return div("row end", button("Restore", restore, { disabled: BackupStatus !== "AVAILABLE" }), button("Delete", remove));
}

/** @param {AbortSignal} signal @param {string} [table] */
export const backupList = (signal, table) =>
  live(signal, async () => {
    const rows = (await backups(table)).map((it) => [
      it.BackupName,
      it.TableName,
      badge(it.BackupStatus),
      size(it.BackupSizeBytes ?? 0),
      moment(it.BackupCreationDateTime * 1e3),
      it.BackupExpiryDateTime ? moment(it.BackupExpiryDateTime * 1e3) : "Never",
      actions(it),
    ]);
    if (!rows.length)
      return empty(
        "No backups yet",
        table ? "Create one below. The table serves meanwhile." : "Open a table, and create one in its tab Backups.",
      );
    return grid("Backups", ["Name", "Table", "Status", "Size", "Created", "Expires", ""], rows, [3]);
  });

/** @param {import("../data/types.js").Context} context */
export const backupsPage = async ({ signal }) => [heading("Backups"), await backupList(signal)];
