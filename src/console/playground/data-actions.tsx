// The buttons that export, import and delete all data.

import { useRef, useState } from "preact/hooks";
import type { LocalDatabase } from "../../local/local-database.ts";
import { formatBytes } from "../format.ts";

export interface Notice {
  readonly tone: "good" | "bad";
  readonly text: string;
}

interface Props {
  readonly db: LocalDatabase;
  readonly onNotice: (notice: Notice | undefined) => void;
  /** Called before the data is deleted. */
  readonly onReset: () => void;
}

const FILE_NAME = "playground.rdb";
/** How long the browser may take to start a download. */
const DOWNLOAD_MS = 60_000;

export function DataActions({ db, onNotice, onReset }: Props) {
  const [isBusy, setBusy] = useState(false);
  const [isConfirming, setConfirming] = useState(false);
  const chooser = useRef<HTMLInputElement>(null);
  /** Runs an action, and shows its result or its error. */
  const perform = async (action: () => Promise<string>) => {
    setConfirming(false);
    setBusy(true);
    onNotice(undefined);
    try {
      onNotice({ tone: "good", text: await action() });
    } catch (error) {
      onNotice({ tone: "bad", text: (error as Error).message });
    }
    setBusy(false);
  };
  const exportAll = async () => {
    const file = await db.exportRdb();
    const href = URL.createObjectURL(file);
    Object.assign(document.createElement("a"), { href, download: FILE_NAME }).click();
    setTimeout(() => URL.revokeObjectURL(href), DOWNLOAD_MS);
    return `Exported ${FILE_NAME} (${formatBytes(file.size)}).`;
  };
  const importChosen = async () => {
    const file = chooser.current!.files?.[0];
    if (file === undefined) return;
    await perform(async () => {
      const { summary } = await db.importRdb(file);
      return summary.replace(/^./, (first) => first.toUpperCase()).replace(/\.?$/, ".");
    });
    // Otherwise, choosing the same file again would not be a change.
    chooser.current!.value = "";
  };
  const reset = async () => {
    onReset();
    await db.execute(["FLUSHALL"]);
    await db.execute(["FUNCTION", "FLUSH"]);
    return "Deleted all keys, search indexes and functions.";
  };
  // Disabled buttons would lose the keyboard focus.
  const ignoreIfBusy = (event: Event) => isBusy && event.stopPropagation();
  return (
    <fieldset class="actions" aria-label="Data" aria-busy={isBusy} onClickCapture={ignoreIfBusy}>
      <input id="file" type="file" hidden ref={chooser} onChange={importChosen} />
      {isConfirming ? (
        <button
          key="confirm"
          id="confirm"
          type="button"
          class="error"
          onClick={() => perform(reset)}
        >
          Delete all data
        </button>
      ) : (
        <>
          <button id="export" type="button" onClick={() => perform(exportAll)}>
            Export RDB
          </button>
          <button id="import" type="button" onClick={() => chooser.current!.click()}>
            Import RDB
          </button>
        </>
      )}
      <button
        key="reset"
        id="reset"
        type="button"
        data-takes-focus
        onClick={() => setConfirming(!isConfirming)}
      >
        {isConfirming ? "Cancel" : "Reset"}
      </button>
    </fieldset>
  );
}
