/** Tracks whether a tab can still download its features, which a deployment may have removed. */

import type { Feature } from "../../base/advice.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { AttachFeature, FeatureLoaders } from "../late-features.ts";

/** The maximum time for which downloads delay a tab that joins, in ms. */
const DOWNLOAD_TIMEOUT_MS = 5000;

export class TabCode {
  /** Differs between the builds of a site. It only decides when to download features early. */
  readonly build: string;
  /** The loaders for this tab's nodes. */
  readonly features: FeatureLoaders;
  /** Called when a download for a command fails. */
  onFailure = (): void => {};
  readonly #loaders: FeatureLoaders;
  readonly #names: readonly Feature[];
  readonly #failed = new Set<Feature>();

  constructor(build: string, loaders: FeatureLoaders) {
    this.build = build;
    this.#loaders = loaders;
    this.#names = Object.keys(loaders) as Feature[];
    const features = { ...loaders };
    for (const name of this.#names) {
      features[name] = () => {
        const download = this.#download(name);
        download.catch(() => this.onFailure());
        return download;
      };
    }
    this.features = features;
  }

  /** True if the latest download of some feature has failed. */
  get isIncomplete(): boolean {
    return this.#failed.size > 0;
  }

  /** Resolves to true if all features arrive in time. They then stay available to this tab. */
  downloadAll(runtime: Pick<Runtime, "after">): Promise<boolean> {
    return new Promise((resolve) => {
      const timer = runtime.after(DOWNLOAD_TIMEOUT_MS, () => resolve(false));
      void Promise.allSettled(this.#names.map((name) => this.#download(name))).then(() => {
        timer.cancel();
        resolve(!this.isIncomplete);
      });
    });
  }

  async #download(name: Feature): Promise<AttachFeature> {
    try {
      const attach = await this.#loaders[name]();
      this.#failed.delete(name);
      return attach;
    } catch (error) {
      this.#failed.add(name);
      throw error;
    }
  }
}
