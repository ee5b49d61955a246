import { isRoom } from "@parleychat/client";
import type { Row, Timeline } from "@parleychat/react/internal";
import { useCallback, useEffect, useRef, useState } from "react";
import { Platform, type FlatList, type FlatListProps } from "react-native";

const followWithin = 40; // points from the end, within which the list follows new messages
const awayBeyond = 300; // points
const addedMax = 5; // missed messages; with more, a new list starts, which has no outdated measurements or running animation
const seeksMax = 50;
const viewabilityConfig = { viewAreaCoveragePercentThreshold: 10 };

/** Returns the sequence number of a row's message, or 0. */
export const seqOf = (row: Row): number => ("message" in row ? row.message.seq : 0);

/** Drives an inverted list of `rows`, newest first: it loads at both ends, goes to a message, and reports which are in view. */
export function useScrolling(timeline: Timeline, rows: readonly Row[], start: number | undefined, flooded: boolean, watched: boolean) {
  const list = useRef<FlatList<Row>>(null);
  const [target, setTarget] = useState(start === undefined ? null : { seq: start, seeks: 0 });
  const [visible, setVisible] = useState<readonly Row[]>([]);
  const [away, setAway] = useState(false);
  const inView = (some: readonly Row[]) => some.some(({ key }) => visible.some((row) => row.key === key));

  // A list cannot go to a row that it has not measured. It then goes as far as it can, which renders more rows.
  const index = target ? rows.findLastIndex((row) => seqOf(row) >= target.seq) : -1;
  useEffect(() => {
    if (!target) return;
    const arrived = target.seeks > 1 && inView(rows.slice(index, index + 1));
    if (index < 0 || arrived || target.seeks === seeksMax) return setTarget(null);
    list.current?.scrollToIndex({ index, viewPosition: 0.7, animated: false });
    const timer = setTimeout(() => setTarget({ ...target, seeks: target.seeks + 1 }), 100);
    return () => clearTimeout(timer);
  }, [target]);

  // A list that follows new messages goes back to the first missed one each time that more are added, until they fill the screen.
  const following = useRef(true);
  const offset = useRef(0);
  const arrival = `${timeline.missed} ${timeline.to}`;
  const [placedFor, setPlacedFor] = useState(start !== undefined && start >= timeline.from && start <= timeline.to ? arrival : "");
  const [listKey, setListKey] = useState("");
  const catchingUp = !!timeline.missed && arrival !== placedFor;
  useEffect(() => {
    timeline.hold = () => !following.current;
    if (!following.current) timeline.missed = undefined;
    if (!catchingUp || !watched || timeline.seekMissed()) return;
    setPlacedFor(arrival);
    if (!timeline.missed) return;
    setTarget({ seq: timeline.missed, seeks: 0 });
    if (timeline.to - timeline.missed < addedMax) return;
    setListKey(arrival);
    setVisible([]);
    offset.current = 0;
  });
  const seeking = catchingUp || !!target;
  function scrolledTo(y: number) {
    offset.current = y;
    if (!seeking) following.current = y <= followWithin;
    if (!following.current) timeline.missed = undefined;
    setAway(y > awayBeyond);
  }
  useEffect(() => scrolledTo(offset.current), [seeking]);

  // After a jump, nothing counts as seen until the view has been at the first unread message, or above it.
  const [jump, setJump] = useState<"loading" | "loaded">();
  const settled = !seeking && jump !== "loading" && inView(rows);
  const { first = Infinity } = timeline.unread;
  const oldestVisible = Math.min(...visible.map((row) => seqOf(row) || Infinity));
  const isSkipped = (row: Row) => seqOf(row) >= first && seqOf(row) < oldestVisible;
  const passed =
    !!jump && !isRoom(timeline.client.conversation(timeline.id)) && ((timeline.before && first < timeline.from) || rows.some(isSkipped));
  useEffect(() => {
    if (jump && settled && !passed) setJump(undefined);
  }, [jump, settled, passed]);

  // This is not left to onEndReached, which fires once, even if the timeline is busy or offline at that moment.
  const nearOldest = !flooded && (rows.length === 0 || inView(rows.slice(-10)));
  const nearNewest = inView(rows.slice(0, 10));
  const placing = !!target || (catchingUp && watched);
  useEffect(() => {
    if (placing) return;
    if (nearNewest && timeline.after) void timeline.newer();
    else if (nearOldest) void timeline.older();
  }, [placing, nearOldest, nearNewest, timeline.from, timeline.to, timeline.after, timeline.busy, timeline.partial]);

  // A list that keeps its position reports no visible rows from a new row until the next scroll event. Android sends none if all rows fit.
  const [fits, setFits] = useState(true);
  const heights = useRef({ view: 0, content: 0 });
  function measure(part: "view" | "content", height: number) {
    heights.current[part] = height;
    setFits(heights.current.content <= heights.current.view);
  }
  const position = { minIndexForVisible: 0, autoscrollToTopThreshold: timeline.after ? undefined : followWithin };

  const props = {
    viewabilityConfig,
    maintainVisibleContentPosition: fits && !timeline.after && Platform.OS === "android" ? undefined : position,
    onLayout: ({ nativeEvent }) => measure("view", nativeEvent.layout.height),
    onContentSizeChange: (_, height) => measure("content", height),
    onViewableItemsChanged: useCallback(
      ({ viewableItems }: { viewableItems: { item: Row }[] }) => setVisible(viewableItems.map(({ item }) => item)),
      [],
    ),
    scrollEventThrottle: 50,
    onScroll: ({ nativeEvent }) => scrolledTo(nativeEvent.contentOffset.y),
    onScrollToIndexFailed({ index, averageItemLength }) {
      list.current?.scrollToOffset({ offset: index * averageItemLength, animated: false });
    },
  } satisfies Partial<FlatListProps<Row>>;

  return {
    list,
    listKey,
    props,
    /** Whether the newest message is out of view. */
    away: away || timeline.after,
    /** The newest sequence number that the user can see, or 0. */
    seen: seeking || jump ? 0 : inView(rows.slice(0, 1)) ? timeline.to : Math.max(0, ...visible.map(seqOf)),
    /** The first unread message, if a jump has left it above the view. */
    skipped: settled && passed ? first : undefined,
    async show(seq: number) {
      setJump("loading");
      timeline.missed = undefined;
      if (seq < timeline.from || seq > timeline.to) await timeline.open(seq);
      setTarget({ seq, seeks: 0 });
      setJump("loaded");
    },
    async showNewest() {
      timeline.missed = undefined;
      following.current = true;
      if (timeline.after) await timeline.newest();
      setTarget(null);
      setJump(undefined);
      list.current?.scrollToOffset({ offset: 0, animated: false });
    },
  };
}
