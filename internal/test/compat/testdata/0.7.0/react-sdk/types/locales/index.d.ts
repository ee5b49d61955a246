export type Translations = Readonly<Record<string, string | ({
    readonly other: string;
} & Partial<Record<Intl.LDMLPluralRule, string>>)>>;
export declare const catalogs: Map<string, () => Promise<{
    default: Translations;
}>>;
