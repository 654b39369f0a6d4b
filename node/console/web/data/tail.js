// Follows all shards of a stream. A shard is read only after its parent has ended, so the changes of an item stay in order.

import { call, unless } from "./api.js";

/** @import {Item} from "./types.js" */
/** @typedef {{ShardId: string, ParentShardId?: string, SequenceNumberRange: {EndingSequenceNumber?: string}}} Shard */
/**
 * @typedef {{eventName: string, userIdentity?: object,
 *   dynamodb: {ApproximateCreationDateTime: number, SequenceNumber: string, Keys: Item, OldImage?: Item, NewImage?: Item}}} Change
 */

export class Tail {
  /** @type {Map<string, {start: string, iterator?: string, last?: string}>} */
  #open = new Map();
  /** @type {Set<string>} */
  #ended = new Set();

  /** @param {string} arn @param {string} start LATEST or TRIM_HORIZON */
  constructor(arn, start) {
    this.arn = arn;
    this.start = start;
  }

  async #shards() {
    /** @type {Shard[]} */
    const all = [];
    for (;;) {
      /** @type {{StreamDescription: {Shards: Shard[], LastEvaluatedShardId?: string}}} */
      const page = await call("DescribeStream", { StreamArn: this.arn, ExclusiveStartShardId: all.at(-1)?.ShardId });
      all.push(...page.StreamDescription.Shards);
      if (!page.StreamDescription.LastEvaluatedShardId) return all;
    }
  }

  async #discover() {
    const shards = await this.#shards();
    if (this.start === "LATEST")
      shards.filter((it) => it.SequenceNumberRange.EndingSequenceNumber).forEach((it) => this.#ended.add(it.ShardId));
    const left = new Set(shards.map((it) => it.ShardId).filter((id) => !this.#ended.has(id)));
    for (const { ShardId, ParentShardId = "" } of shards) {
      if (left.has(ShardId) && !left.has(ParentShardId) && !this.#open.has(ShardId))
        this.#open.set(ShardId, { start: this.start });
    }
    this.start = "TRIM_HORIZON";
  }

  /**
   * Reads a page of each shard.
   * @param {(changes: Change[]) => void} take
   */
  async read(take) {
    await this.#discover();
    for (const [ShardId, shard] of this.#open) {
      const from = {
        StreamArn: this.arn,
        ShardId,
        ShardIteratorType: shard.last ? "AFTER_SEQUENCE_NUMBER" : shard.start,
        SequenceNumber: shard.last,
      };
      shard.iterator ??= /** @type {{ShardIterator: string}} */ (await call("GetShardIterator", from)).ShardIterator;
      /** @type {{Records: Change[], NextShardIterator?: string} | undefined} */
      const page = await call("GetRecords", { ShardIterator: shard.iterator }).catch(unless("ExpiredIteratorException"));
      shard.iterator = page?.NextShardIterator;
      if (!page) continue;
      shard.last = page.Records.at(-1)?.dynamodb.SequenceNumber ?? shard.last;
      take(page.Records);
      if (!shard.iterator) {
        this.#open.delete(ShardId);
        this.#ended.add(ShardId);
      }
    }
  }
}
