import { Overlay, type OverlayEntry } from '../../src/umem/overlay.js';

/** Counts the entries of overlays that scans step over, those of removed rows included. */
export const overlaySteps = {
  count: 0,

  /** Begins to count; the returned function ends it. */
  watch(): () => void {
    const { range } = Overlay.prototype;
    Overlay.prototype.range = function* (...args): Generator<OverlayEntry> {
      for (const entry of range.apply(this, args)) {
        overlaySteps.count++;
        yield entry;
      }
    };
    return () => {
      Overlay.prototype.range = range;
    };
  },
};
