<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.github.parleychat</groupId>
    <artifactId>parley-parent</artifactId>
    <version>${revision}</version>
  </parent>
  <artifactId>parley-android</artifactId>
  <name>Parley SDK for Android</name>

  <dependencies>
    <dependency>
      <groupId>io.github.parleychat</groupId>
      <artifactId>parley-mls</artifactId>
      <version>${project.version}</version>
    </dependency>
    <dependency>
      <groupId>org.jetbrains.kotlin</groupId>
      <artifactId>kotlin-stdlib</artifactId>
      <version>${kotlin.version}</version>
    </dependency>
    <dependency>
      <groupId>org.jetbrains.kotlinx</groupId>
      <artifactId>kotlinx-coroutines-core-jvm</artifactId>
      <version>${coroutines.version}</version>
    </dependency>
    <dependency>
      <groupId>org.jetbrains.kotlinx</groupId>
      <artifactId>kotlinx-serialization-json-jvm</artifactId>
      <version>${serialization.version}</version>
    </dependency>
    <!-- Gradle resolves these two to their Android variants. -->
    <dependency>
      <groupId>com.squareup.okhttp3</groupId>
      <artifactId>okhttp</artifactId>
      <version>${okhttp.version}</version>
    </dependency>
    <dependency>
      <groupId>io.github.dokar3</groupId>
      <artifactId>quickjs-kt</artifactId>
      <version>${quickjs.version}</version>
      <scope>runtime</scope>
    </dependency>
    <!-- Maven cannot, so it compiles and tests with the JVM variants, which apps do not get. -->
    <dependency>
      <groupId>com.squareup.okhttp3</groupId>
      <artifactId>okhttp-jvm</artifactId>
      <version>${okhttp.version}</version>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>io.github.dokar3</groupId>
      <artifactId>quickjs-kt-jvm</artifactId>
      <version>${quickjs.version}</version>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>org.robolectric</groupId>
      <artifactId>android-all</artifactId>
      <version>${android.version}</version>
      <scope>provided</scope>
    </dependency>
  </dependencies>

  <properties>
    <android.version>15-robolectric-12650502</android.version>
  </properties>

  <build>
    <resources>
      <resource><directory>../common/src/main/resources</directory></resource>
      <resource><directory>../generated/main/resources</directory></resource>
    </resources>
    <plugins>
      <plugin>
        <groupId>org.jetbrains.kotlin</groupId>
        <artifactId>kotlin-maven-plugin</artifactId>
      </plugin>
    </plugins>
  </build>
</project>
