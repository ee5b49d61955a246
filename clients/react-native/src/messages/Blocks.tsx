// Renders parsed text. Only links do anything, and nothing is fetched.
import { taskOf, type Block, type Inline } from "@parleychat/client/text";
import { attempt, directionOfWords, formatNumber, markOf, rightToLeftText, t, withNamesMarked } from "@parleychat/react/internal";
import { Linking, Platform, ScrollView, StyleSheet, Text, View } from "react-native";
import { useColors } from "../ui/theme.ts";
import { Label } from "../ui/Label.tsx";

export function Blocks({ blocks }: { blocks: readonly Block[] }) {
  return (
    <View style={styles.blocks}>
      {blocks.map((block, i) => (
        <OneBlock key={i} block={block} />
      ))}
    </View>
  );
}

function OneBlock({ block }: { block: Block }) {
  const colors = useColors();
  switch (block.type) {
    case "paragraph":
      return <Label>{sentence(block.children)}</Label>;
    case "heading":
      return (
        <Label bold size={block.level <= 2 ? 18 : 16}>
          {sentence(block.children)}
        </Label>
      );
    case "pre":
      return (
        <Label size={14} style={[styles.code, styles.pre, { backgroundColor: colors.quote }]}>
          {block.text}
        </Label>
      );
    case "quote":
      return (
        <View style={[styles.quote, { borderColor: colors.inkSoft }]}>
          <Blocks blocks={block.blocks} />
        </View>
      );
    case "list":
      return block.items.map((item, i) => <Item key={i} item={item} number={block.start === undefined ? undefined : block.start + i} />);
    case "table":
      return <Table table={block} />;
    case "rule":
      return <View style={[styles.ruled, { borderColor: colors.inkSoft }]} />;
  }
}

function Item({ item, number }: { item: readonly Block[]; number: number | undefined }) {
  const task = taskOf(item);
  return (
    <View style={styles.row}>
      {(number !== undefined || !task) && <Label style={styles.bullet}>{number === undefined ? "•" : `${formatNumber(number)}.`}</Label>}
      {task && (
        <View accessible role="img" aria-label={task.done ? t("Completed") : t("Not completed")}>
          <Label style={styles.bullet}>{task.done ? "☑\ufe0e" : "☐"}</Label>
        </View>
      )}
      <Blocks blocks={task?.blocks ?? item} />
    </View>
  );
}

function Table({ table }: { table: Extract<Block, { type: "table" }> }) {
  const { quote } = useColors();
  return (
    <ScrollView horizontal tabIndex={0} style={styles.table}>
      <View>
        {table.rows.map((cells, row) => (
          <View key={row} style={[styles.row, row % 2 === 0 && { backgroundColor: quote }]}>
            {cells.map((cell, column) => (
              <Label key={column} size={14} bold={row === 0} style={[styles.cell, { textAlign: table.align[column] }]}>
                {sentence(cell)}
              </Label>
            ))}
          </View>
        ))}
      </View>
    </ScrollView>
  );
}

/** A leading name, link or piece of code does not decide the direction. Text without right-to-left letters needs no marks. */
function sentence(all: readonly Inline[]) {
  const direction = rightToLeftText.test(all.map(textOf).join("")) ? directionOfWords(all) : undefined;
  const marked = (span: Inline): Inline => {
    if (typeof span === "string") return withNamesMarked(span, direction);
    return span.type === "mention" ? { ...span, text: withNamesMarked(span.text, direction) } : span;
  };
  return spans([markOf(direction), ...all.map(marked)]);
}

const textOf = (span: Inline): string =>
  typeof span === "string" ? span : "text" in span ? span.text : span.children.map(textOf).join("");

const spans = (all: readonly Inline[]) => all.map((span, i) => (typeof span === "string" ? span : <Span key={i} span={span} />));

const [leftToRight, endOfDirection] = ["\u2066", "\u2069"];

function Span({ span }: { span: Exclude<Inline, string> }) {
  const colors = useColors();
  switch (span.type) {
    case "code":
      return <Text style={[styles.code, { backgroundColor: colors.quote }]}>{span.text}</Text>;
    case "mention":
      return <Text style={[styles.strong, { color: colors.accent }]}>{span.text}</Text>;
    case "link":
      return (
        <Text role="link" style={[styles.link, { color: colors.read }]} onPress={() => void attempt(Linking.openURL(span.href))}>
          {span.host ? [spans(span.children), " ", leftToRight, `(${span.host})`] : [leftToRight, spans(span.children)]}
          {endOfDirection}
        </Text>
      );
    default:
      return <Text style={styles[span.type]}>{spans(span.children)}</Text>;
  }
}

const styles = StyleSheet.create({
  blocks: { flexShrink: 1, gap: 4 },
  row: { flexDirection: "row", gap: 6 },
  bullet: { flexShrink: 0 },
  quote: { borderStartWidth: 3, paddingStart: 8 },
  ruled: { borderBottomWidth: 1, marginVertical: 4 },
  table: { flexGrow: 0, borderRadius: 6 },
  cell: { width: 116, paddingVertical: 4, paddingHorizontal: 8 },
  pre: { padding: 8, borderRadius: 6 },
  code: { fontFamily: Platform.select({ ios: "Menlo", default: "monospace" }), fontSize: 14 },
  link: { textDecorationLine: "underline" },
  strong: { fontWeight: "700" },
  em: { fontStyle: "italic" },
  s: { textDecorationLine: "line-through" },
});
