package io.github.parleychat

class JvmSqlTest : SqlContract()
