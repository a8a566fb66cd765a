<?xml version="1.0"?>
<ruleset name="Stockmesh">
    <rule ref="PSR12">
        <!-- A WordPress plugin is one file that both declares and hooks. -->
        <exclude name="PSR1.Files.SideEffects"/>
        <!-- WooCommerce names the methods that we override. -->
        <exclude name="PSR1.Methods.CamelCapsMethodName"/>
    </rule>
    <rule ref="Generic.Files.LineLength">
        <properties><property name="lineLimit" value="150"/></properties>
    </rule>
    <rule ref="Generic.PHP.Syntax"/>
    <rule ref="Generic.PHP.RequireStrictTypes"/>
    <rule ref="Generic.PHP.NoSilencedErrors"/>
    <rule ref="Squiz.PHP.NonExecutableCode"/>
</ruleset>
