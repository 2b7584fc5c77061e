/**
 * Binary encoding of peer messages. Frequent message kinds use hand-written codecs, and the rest use the
 * generic ones.
 */
import * as hot from './hot-path-codecs.js';
import { peerMessageCodecs, type PeerMessage } from './peer-message.js';
import { list, taggedUnion, type Codec } from '../wire/wire.js';

export const peerMessageCodec: Codec<PeerMessage> = taggedUnion({
  ...peerMessageCodecs,
  append: hot.appendEntriesCodec,
  ack: hot.appendAckCodec,
  forwardWrite: hot.forwardWriteCodec,
  writeReply: hot.writeReplyCodec,
  forwardRead: hot.forwardReadCodec,
  readReply: hot.readReplyCodec,
});
/** Codec for the payload of a frame between workers. */
export const peerFrameCodec: Codec<PeerMessage[]> = list(peerMessageCodec, 65_536);
