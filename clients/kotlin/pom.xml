<?xml version="1.0" encoding="UTF-8"?>
<!-- parley-jvm and parley-android each compile common/ together with their own sources. See README.md. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>io.github.parleychat</groupId>
  <artifactId>parley-parent</artifactId>
  <version>${revision}</version>
  <packaging>pom</packaging>

  <name>Parley SDK for Kotlin</name>
  <description>The client of the Parley chat server, for Android and the JVM.</description>
  <url>https://github.com/parleychat/parley</url>
  <licenses>
    <license>
      <name>Apache-2.0</name>
      <url>https://www.apache.org/licenses/LICENSE-2.0.txt</url>
    </license>
  </licenses>
  <developers>
    <developer>
      <name>Parley maintainers</name>
      <url>https://github.com/parleychat</url>
    </developer>
  </developers>
  <scm>
    <url>https://github.com/parleychat/parley</url>
    <connection>scm:git:https://github.com/parleychat/parley.git</connection>
    <developerConnection>scm:git:ssh://git@github.com/parleychat/parley.git</developerConnection>
  </scm>

  <modules>
    <module>mls</module>
    <module>jvm</module>
    <module>android</module>
  </modules>

  <properties>
    <!-- scripts/kotlin-pack.sh sets the version of a release. -->
    <revision>0-SNAPSHOT</revision>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <project.build.outputTimestamp>2026-01-01T00:00:00Z</project.build.outputTimestamp>
    <maven.compiler.release>11</maven.compiler.release>
    <kotlin.compiler.daemon>false</kotlin.compiler.daemon>
    <kotlin.version>2.5.0</kotlin.version>
    <!-- Apps may compile with Kotlin 2.2, which the Android Gradle Plugin 9 brings. It reads libraries up to 2.3. -->
    <kotlin.compiler.languageVersion>2.2</kotlin.compiler.languageVersion>
    <kotlin.compiler.apiVersion>2.2</kotlin.compiler.apiVersion>
    <stdlib.version>2.3.20</stdlib.version>
    <chicory.version>1.7.5</chicory.version>
    <coroutines.version>1.11.0</coroutines.version>
    <!-- OkHttp 5.5 demands compileSdk 37 of every app. android/metadata.mjs checks each AAR. -->
    <okhttp.version>5.4.0</okhttp.version>
    <quickjs.version>1.0.14</quickjs.version>
    <!-- From 1.12 it needs the standard library of Kotlin 2.4. -->
    <serialization.version>1.11.0</serialization.version>
  </properties>

  <build>
    <pluginManagement>
      <plugins>
        <plugin>
          <groupId>org.jetbrains.kotlin</groupId>
          <artifactId>kotlin-maven-plugin</artifactId>
          <version>${kotlin.version}</version>
          <configuration>
            <jvmTarget>11</jvmTarget>
          </configuration>
          <executions>
            <execution>
              <id>compile</id>
              <phase>process-resources</phase>
              <goals><goal>compile</goal></goals>
              <configuration>
                <sourceDirs>
                  <dir>src/main/kotlin</dir>
                  <dir>../common/src/main/kotlin</dir>
                  <dir>../generated/main/kotlin</dir>
                </sourceDirs>
                <args>
                  <arg>-Xexplicit-api=strict</arg>
                  <arg>-Werror</arg>
                  <arg>-Xsuppress-version-warnings</arg>
                </args>
              </configuration>
            </execution>
          </executions>
        </plugin>
        <plugin>
          <artifactId>maven-resources-plugin</artifactId>
          <version>3.5.0</version>
        </plugin>
        <plugin>
          <artifactId>maven-compiler-plugin</artifactId>
          <version>3.16.0</version>
        </plugin>
        <plugin>
          <artifactId>maven-surefire-plugin</artifactId>
          <version>3.7.0</version>
        </plugin>
        <plugin>
          <artifactId>maven-jar-plugin</artifactId>
          <version>3.5.1</version>
        </plugin>
        <plugin>
          <artifactId>maven-dependency-plugin</artifactId>
          <version>3.11.0</version>
        </plugin>
      </plugins>
    </pluginManagement>
  </build>
</project>
