<?xml version="1.0"?>
<ruleset name="Stockmesh">
    <rule ref="rulesets/cleancode.xml/UndefinedVariable"/>
    <rule ref="rulesets/cleancode.xml/DuplicatedArrayKey"/>
    <rule ref="rulesets/unusedcode.xml/UnusedLocalVariable"/>
</ruleset>
